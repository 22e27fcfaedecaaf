"""Usage: ENDPOINTS POLICY [CA CERTIFICATE KEY]. Runs the commands "put PREFIX" and "status" from its input, on one channel."""
import pathlib
import sys

import grpc

endpoints, policy, *files = sys.argv[1:]
options = [("grpc.lb_policy_name", policy), ("grpc.enable_http_proxy", 0)]
if files:
    ca, certificate, key = (pathlib.Path(name).read_bytes() for name in files)
    options.append(("grpc.ssl_target_name_override", "127.0.0.1"))
    channel = grpc.secure_channel("ipv4:" + endpoints, grpc.ssl_channel_credentials(ca, key, certificate), options)
else:
    channel = grpc.insecure_channel("ipv4:" + endpoints, options)


def call(method, request):
    try:
        channel.unary_unary("/etcdserverpb." + method)(request, timeout=30)
    except grpc.RpcError as error:
        print("failed:", method, error.details())


for line in sys.stdin:
    command, *arguments = line.split()
    if command == "status":
        call("Maintenance/Status", b"")
    else:
        for number in range(30):
            name = f"{arguments[0]}/{number}".encode()
            call("KV/Put", bytes([0x0A, len(name)]) + name)
    print("finished", line.strip(), flush=True)
