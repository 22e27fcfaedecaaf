# shellcheck shell=bash
one_node
when_ready aq put lock me
sed -n '/^\$ cat transfer.txt/,/^\$ aq/{/^\$/!p}' console-* >transfer.txt
