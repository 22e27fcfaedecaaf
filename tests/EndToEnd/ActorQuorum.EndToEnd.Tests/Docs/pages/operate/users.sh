# shellcheck shell=bash
# A busy machine needs seconds to hash a password.
replace alice:apple 'alice:apple --timeout 60s'
one_node
when_ready can_write
run 'user add root' <<<secret
fails 'aq get' 'user name is empty'
fails 'aq put color' 'permission denied'
