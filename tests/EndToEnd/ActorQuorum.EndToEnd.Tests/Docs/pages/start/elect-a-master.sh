# shellcheck shell=bash
stub take-address.sh drop-address.sh
replace 'aq vote 127' 'aq vote --lost 4s 127'
start '-n A' A 'set A as new master'
start '-n B' B 'using port 8081'
start '-n C' C 'set A as new master'
await C 'counts 3 members'

# These nodes use another address, so another broadcast port keeps them apart from A, B and C.
replace 'aq vote -' 'aq vote 0.0.0.0 8090 255.255.255.255 5596 -'
start '-n db1' db1 'is running'
stop db1
start '--insecure' insecure 'is running'
stop insecure
start csharp-1 D 'role: Slave, master: A'
cat D.log
