# shellcheck shell=bash
one_node
