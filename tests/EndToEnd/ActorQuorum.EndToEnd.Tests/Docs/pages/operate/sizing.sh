# shellcheck shell=bash
one_node
when_ready can_write
