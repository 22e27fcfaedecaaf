# shellcheck shell=bash
run csharp-1 'ada has 30 left'
run csharp-2 'order-18 has invoice 2$'
