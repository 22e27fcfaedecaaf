# shellcheck shell=bash
skip_rest 'it would change this machine, and the tests in Deployment cover it'
