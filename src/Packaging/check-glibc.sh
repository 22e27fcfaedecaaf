#!/usr/bin/env bash
# Fails if an ELF file in FOLDER, of any architecture, needs a glibc newer than VERSION. release.ps1 runs it on the unpacked release.
# The dynamic loader rejects a program if the C library lacks a symbol version that the program names, so this script checks those names.
# Usage: check-glibc.sh VERSION FOLDER
set -euo pipefail
limit=GLIBC_${1:?usage: check-glibc.sh VERSION FOLDER}
cd "${2:?usage: check-glibc.sh VERSION FOLDER}"

count=0 status=0
while IFS= read -r -d '' file; do
  cmp --silent --bytes=4 "$file" <(printf '\177ELF') || continue
  count=$((count + 1))
  versions=$(readelf --version-info --wide "$file")
  # Names without a number sort last, and so they fail. For example, GLIBC_ABI_DT_RELR needs glibc 2.36.
  newest=$({ echo "$limit"; grep -oE '\bGLIBC_[A-Z0-9_.]+' <<<"$versions" || true; } | sort --version-sort | tail -n 1)
  if [ "$newest" != "$limit" ]; then
    echo "${file#./} needs $newest, so it does not start with glibc $1. Link it against a sysroot with glibc $1 (CONTRIBUTING.md)." >&2
    status=1
  fi
done < <(find . -type f -print0)

if [ $count -eq 0 ]; then
  echo "$2 contains no ELF file, so nothing was checked. Pass the folder of the unpacked packages." >&2
  exit 1
fi
[ $status -ne 0 ] || echo "ELF files checked: $count. None needs a glibc newer than $1."
exit $status
