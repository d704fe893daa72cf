import pytest
from warren.installer import targets
from warren.installer.targets import Target
from warren.model.errors import InvalidInput


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("my_alias", Target(host="my_alias")),
        ("root@Web-1.example.com:2222", Target(user="root", host="Web-1.example.com", port=2222)),
        ("ssh://ann@corp.example@192.0.2.1", Target(user="ann@corp.example", host="192.0.2.1")),
        ("root@2001:DB8::22", Target(user="root", host="2001:db8::22")),
        ("[2001:db8::1]:22", Target(host="2001:db8::1", port=22)),
    ],
)
def test_parses_the_forms_of_ssh(text: str, expected: Target) -> None:
    assert targets.parse(text) == expected
    assert targets.parse(str(expected)) == expected


@pytest.mark.parametrize(
    "text",
    [
        *(
            "",
            "root@",
            "a,b",
            "a b",
            "a\n",
            "bücher.example",
            "a:0",
            "a:65536",
            "a:ssh",
            "[1::2::3]",
        ),
        *("root@-oUser=x", "-l@a", "{{x}}", "$(id)@a", "node-[1:3]"),
    ],
)
def test_refuses_text_that_ssh_or_ansible_would_interpret(text: str) -> None:
    with pytest.raises(InvalidInput, match=r"is not a host|the port must be"):
        targets.parse(text)
