# shellcheck shell=bash
one_node
skip ssh 'it needs another machine'
start curl overview '"n1"'
