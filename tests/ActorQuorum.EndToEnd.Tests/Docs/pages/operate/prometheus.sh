# shellcheck shell=bash
nodes n1 n2 n3
when_ready can_write
if command -v promtool >/dev/null; then promtool check config yaml-*; fi
