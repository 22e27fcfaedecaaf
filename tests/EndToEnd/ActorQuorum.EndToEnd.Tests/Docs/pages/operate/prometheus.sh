# shellcheck shell=bash
nodes n1 n2 n3
when_ready can_write
# Debian's promtool is built without Kubernetes service discovery, which yaml-2 uses.
if command -v promtool >/dev/null; then promtool check config yaml-1 yaml-3; fi
