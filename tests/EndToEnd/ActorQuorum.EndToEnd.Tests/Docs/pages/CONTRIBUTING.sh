# shellcheck shell=bash
skip 'build.ps1 prove' 'it runs this test'
replace '--seed 42' '--seed 42 --duration 2'
skip '--seeds' 'it takes minutes'
skip 'tests/Randomized/ActorQuorum.PropertyTests' 'CI runs the randomized tests'
