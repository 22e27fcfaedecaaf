# shellcheck shell=bash
run 'aq config check' 'variable ACTORQUORUM__CLUSTER__ID'
start 'aq run' n1 'serving clients'
unset "${!ACTORQUORUM__@}"
