#!/bin/bash
# Checks the deployed service as a visitor sees it: verify.sh URL VERSION
# Set CURL to add options, such as a private CA.
set -euo pipefail
url=$1 version=$2
read -ra curl <<< "${CURL:-curl}"

fail() {
  echo "verify: $*" >&2
  exit 1
}

get() {
  "${curl[@]}" --silent --show-error --fail --max-time 10 --retry 2 "$@"
}

health=$(get "$url/health") || fail "$url/health does not answer"
[[ $health == "ok $version" ]] || fail "$url/health answers '$health', not 'ok $version'"

headers=$(get --output /dev/null --dump-header - "$url/") || fail "$url/ does not answer"
for header in content-security-policy strict-transport-security x-content-type-options x-frame-options; do
  grep -qi "^$header:" <<< "$headers" || fail "$url/ lacks the header $header"
done
echo "verify: $url serves version $version with its security headers"
