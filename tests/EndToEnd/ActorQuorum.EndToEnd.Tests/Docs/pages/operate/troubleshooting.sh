# shellcheck shell=bash
one_node
eventually aq doctor
