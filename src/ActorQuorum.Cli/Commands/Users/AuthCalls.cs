using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Output;
using Grpc.Core;
using AuthClient = ActorQuorum.Server.Etcd.Wire.Auth.AuthClient;

namespace ActorQuorum.Cli.Commands.Users;

/// <summary>Calls etcd's Auth service for <c>aq auth</c>, <c>aq user</c> and <c>aq role</c>.</summary>
internal static class AuthCalls
{
    public static Task<T> ReadAuthAsync<T>(this ClientContext client, Func<AuthClient, CallOptions, AsyncUnaryCall<T>> read) =>
        client.Etcd.CallAsync((node, options) => read(node.Auth, options), isWrite: false);

    /// <summary>Sends a change, and then prints <paramref name="confirmation"/>.</summary>
    public static async Task ChangeAuthAsync<T>(
        this ClientContext client, Func<AuthClient, CallOptions, AsyncUnaryCall<T>> change, string confirmation)
    {
        await client.Etcd.CallAsync((node, options) => change(node.Auth, options), isWrite: true);
        AuthOutput.PrintConfirmation(confirmation, client.Format);
    }
}
