# shellcheck shell=bash
cat hocon-1 >>cluster.conf
sed -i '/n[23] {/d' cluster.conf
spawn n1 'aq run -c n1.conf'
when_ready can_write
# A busy machine needs seconds to hash a password.
replace ' --user' ' --timeout 60s --user'
aq user add root:secret --timeout 60s
aq user grant-role root root
aq auth enable --timeout 60s
fails alice:pear 'authentication failed|password'
fails 'aq put' 'permission denied'
# The page shows these lines, with other ports.
while read -r line; do eventually grep -F -- "${line%:*}" n1.log; done <text-1
eventually grep '"Action":"access"' audit.log
