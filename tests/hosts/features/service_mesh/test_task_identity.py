"""Tests that the containers of a task can use its identity, whichever users they run as."""

from cryptography import x509

from tests.hosts.support.service_mesh import a_caller, deployed, image
from tests.hosts.support.tasks import run_in_task

FILES = "/run/warren/identity"
LOAD = "import ssl; ssl.create_default_context().load_cert_chain('cert.pem', 'key.pem')"


def test_a_hardened_task_and_its_init_container_have_a_certificate_for_the_service(client):
    first = {"name": "first", "image": image(), "once": True, "user": "1234"}
    first |= {"working_dir": FILES, "command": ["python3", "-c", LOAD]}
    keys = {"proxy": False, "identity": True, "user": "nobody", "security": {"hardened": True}}
    service = a_caller("identified", sidecars=[first], **keys)

    with deployed(client, service):
        access = run_in_task(client, "identified", f"stat -Lc '%a %U' {FILES}/key.pem")
        own, ca = (
            x509.load_pem_x509_certificate(
                run_in_task(client, "identified", f"cat {FILES}/{name}.pem").encode()
            )
            for name in ("cert", "ca")
        )

    names = own.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    (uri,) = names.get_values_for_type(x509.UniformResourceIdentifier)
    own.verify_directly_issued_by(ca)
    assert (access, uri) == ("600 nobody", f"spiffe://{client.get_cluster().id}/service/identified")
