# shellcheck shell=bash
# This checks only the commands. RollingUpgradeTests follows the whole procedure with the build of the previous release.
replace 10.0.0.1:2391,10.0.0.2:2391,10.0.0.3:2391 127.0.0.1:2391
replace '--endpoints 10.0.0.2:2391' '--endpoints 127.0.0.1:2391'
one_node
