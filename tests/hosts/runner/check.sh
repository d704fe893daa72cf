#!/bin/bash
# Usage: tests/hosts/runner/check.sh IMAGE
# Installs Warren on this machine with the documented commands, serves a route, and removes Warren
# again. A Docker container runs all the while, and must not be affected.
#
# Run it only on a disposable machine, such as a CI runner, as a user with passwordless sudo and
# access to Docker. IMAGE must contain /bin/busybox.
set -euo pipefail
cd "$(dirname "$0")/../../.."
image=${1:?usage: tests/hosts/runner/check.sh IMAGE}
address=$(hostname --all-ip-addresses | cut -d ' ' -f 1)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export ANSIBLE_NOCOLOR=1

step() {
  printf '\n==> %s\n' "$*"
}

fail() {
  echo "check: $*" >&2
  exit 1
}

web_server() {  # TEXT: prints a shell script that serves the text on port 8080
  echo "echo $1 > /dev/shm/index.html && exec /bin/busybox httpd -f -p 8080 -h /dev/shm"
}

expect_page() {  # TEXT CURL_ARGUMENT...
  local page
  page=$(curl --silent --show-error --fail --noproxy '*' --max-time 5 \
    --retry 30 --retry-delay 1 --retry-all-errors "${@:2}")
  [[ $page == "$1" ]] || fail "${*:2} responded with '$page' instead of '$1'"
}

docker_state() {
  systemctl show --property Id,MainPID,UnitFileState,FragmentPath,DropInPaths \
    docker.service containerd.service
  sudo find /etc -type f \( -path '/etc/docker/*' -o -path '/etc/containerd/*' \) \
    -exec sha256sum {} + | sort
  sudo ctr --address /run/containerd/containerd.sock namespaces list --quiet
  docker inspect --format '{{.State.Status}} {{.State.Pid}} {{.State.StartedAt}}' bystander
}

expect_docker_unchanged() {
  docker_state > "$work/docker.after"
  diff --unified "$work/docker.before" "$work/docker.after" || fail "Docker has changed"
  expect_page docker "http://$address:8099/"
}

step "Start a Docker container"
docker run --detach --name bystander --publish 8099:8080 --entrypoint /bin/busybox \
  "$image" sh -c "$(web_server docker)"
expect_page docker "http://$address:8099/"
docker_state > "$work/docker.before"

step "Run the documented commands"
mkdir -p inventory/mine
cat > inventory/mine/hosts.yml <<END
warren_managers:
  hosts:
    runner:
      ansible_host: $address
      ansible_connection: local
      ansible_become: true
      ansible_python_interpreter: /usr/bin/python3
warren_workers: {hosts: {runner: {}}}
warren_edges: {hosts: {runner: {}}}
END
# shellcheck disable=SC2016 # the backticks are Markdown
sed -n '/^## Install in a checkout$/,/^```$/p' docs/install/control-node.md |
  sed '1,/^```sh$/d; $d' > "$work/install.sh"
grep -q 'pip install' "$work/install.sh" || fail "found no commands under 'Install in a checkout'"
grep '^warren playbook site ' README.md >> "$work/install.sh" ||
  fail "found no command that runs site.yml in README.md"
# shellcheck disable=SC1091 # the commands activate a virtual environment, which later steps need
. "$work/install.sh"
[[ -L /opt/warren/runtime ]] || fail "the portable runtime is not installed"

step "Run site.yml again"
ansible-playbook -i inventory/mine site.yml --diff | tee "$work/second.log"
grep -Eq '^runner +: .* changed=0 ' "$work/second.log" || fail "the second run changed the host"
! grep -Eq ' changed=[1-9]' "$work/second.log" || fail "the second run changed the control node"

step "Deploy a service with a route"
cat > "$work/service.yml" <<END
service:
  name: hello
  image: $image
  command: [/bin/busybox, sh, -c, "$(web_server warren)"]
  ports: [{name: http, target: 8080, published: 8098}]
  routes: [{host: hello.example, tls: "off"}]
  resources: {limits: {memory: 64MiB}}
END
ansible-playbook -i inventory/mine deploy-service.yml -e "@$work/service.yml"
expect_page warren --header 'Host: hello.example' "http://$address/"
expect_page warren "http://$address:8098/"
page=$(warren exec hello -- /bin/busybox wget -qO- http://hello:8080/ < /dev/null)
[[ $page == warren ]] || fail "the task got '$page' from its own service"
expect_docker_unchanged

step "Remove Warren"
ansible-playbook -i inventory/mine reset.yml -e warren_reset_confirm=yes
[[ ! -e /opt/warren ]] || fail "reset.yml left /opt/warren"
units=$(systemctl list-units --plain --no-legend 'warren*.service')
[[ -z $units ]] || fail "reset.yml left services: $units"
expect_docker_unchanged
docker rm --force bystander

step "All checks passed"
