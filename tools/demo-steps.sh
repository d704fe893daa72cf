# shellcheck shell=bash
# The steps that tools/demo and tools/demo-federation share. They source it from the repository root.
export PATH="$PWD/.venv/bin:$PATH" ANSIBLE_CONFIG="$PWD/ansible.cfg" ANSIBLE_NOCOLOR=1

logs=$(mktemp -d -t warren-demo-XXXXXX)
trap '[[ -e $logs/failed-step.log ]] || rm -rf "$logs"' EXIT

step() {  # TITLE COMMAND...
  local title=$1 begin=$SECONDS log=$logs/step.log
  shift
  printf '%-52s' "$title"
  if [[ -n ${VERBOSE:-} ]]; then
    printf '\n'
    "$@" 2>&1 | tee "$log" || fail "$title" "$log"
  else
    "$@" > "$log" 2>&1 || fail "$title" "$log"
  fi
  printf '%4d s\n' $((SECONDS - begin))
}

fail() {
  local kept=$logs/failed-step.log
  mv "$2" "$kept"
  printf 'failed\n\n' >&2
  # Ansible reports the cause in its `fatal:` lines. For other steps, it is in the last lines.
  grep -aE 'fatal:|\[ERROR\]|"msg":' "$kept" | tail -n 5 >&2 || tail -n 15 "$kept" >&2
  printf '\nmake %s: the step "%s" failed; the full output is in %s\n' "${0##*/}" "$1" "$kept" >&2
  exit 1
}

write_inventory() {  # FLEET REGISTRY [LINE...]: writes inventory/FLEET, with these lines as further variables
  local inventory=inventory/$1 vars
  python3 -m tests.fleet inventory --name "$1" --out "$inventory"
  mkdir -p "$inventory/group_vars"
  vars=$(cat << YAML
---
warren_cluster_name: $1
warren_bundle: $PWD/bundle
warren_ingress: true
warren_containerd_registries:
  - host: $2
    insecure: true
$(printf '%s\n' "${@:3}")
YAML
  )
  [[ -f $inventory/group_vars/all.yml && $(< "$inventory/group_vars/all.yml") == "$vars" ]] ||
    printf '%s\n' "$vars" > "$inventory/group_vars/all.yml"
}

push_image() {  # REGISTRY TAG
  curl --silent --fail --head "http://$1/v2/hello/manifests/$2" \
    --header 'Accept: application/vnd.oci.image.manifest.v1+json' > /dev/null ||
    examples/hello/build.sh "$1" "$2"
}

remove_settings() {  # FLEET: removes its inventory and its context
  local config=${WARREN_CONFIG_DIR:-$HOME/.config/warren}
  rm -rf "inventory/${1:?}" "$config/contexts/$1.yml"
  if [[ -f $config/current-context && $(< "$config/current-context") == "$1" ]]; then
    rm "$config/current-context"
  fi
}
