# shellcheck shell=bash
skip csharp-1 'an app host looks for a container engine, and AspireTests covers the resource'
one_node
HOME=$PWD ConnectionStrings__quorum=Endpoints=127.0.0.1:2391 start csharp-2 app 'Application started'
curl -X PUT 127.0.0.1:5000/greeting | grep 'stored at revision' || fail 'the service cannot write'
