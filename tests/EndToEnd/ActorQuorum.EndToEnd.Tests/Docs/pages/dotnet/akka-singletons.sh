# shellcheck shell=bash
start csharp-1 sharded 'cart-7 has a book'
stop sharded
start csharp-2 singleton 'billing order-7'
grep billing singleton.log
