# shellcheck shell=bash
one_node
export AQ_ENDPOINTS=127.0.0.1:2391
when_ready can_write
replace give-up 'give-up --timeout 60s'
