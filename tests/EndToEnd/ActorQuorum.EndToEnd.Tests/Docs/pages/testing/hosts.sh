# shellcheck shell=bash
# The page runs this application only in the simulator, so check here that it also works against a real node.
one_node
HOME=$PWD ConnectionStrings__quorum=127.0.0.1:2391 start csharp-1 app 'Application started'
eventually curl -X PUT 127.0.0.1:5000/orders/1
when_ready aq get orders/1 --endpoints 127.0.0.1:2391
expect open
