# shellcheck shell=bash
one_node
export AQ_ENDPOINTS=127.0.0.1:2391
