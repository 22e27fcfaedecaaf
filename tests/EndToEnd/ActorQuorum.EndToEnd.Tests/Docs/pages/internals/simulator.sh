# shellcheck shell=bash
skip 1..1000 'it takes minutes'
stub xdg-open
start --view view 127.0.0.1:7100
skip 1..1000 'it takes minutes'
replace '1..1000 --runs pressure' '1..1 --runs pressure'
replace '1..300 --runs sick' '1..1 --runs sick'
replace '1..20 --runs journal' '1..1 --runs journal'
