using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Transport;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Client;

/// <summary>
/// Renews and queries leases without using the thread pool, so that leases survive thread pool starvation, which stalls the
/// <see cref="Session"/>'s ordinary calls. It makes one attempt, logging in again if necessary, and its caller retries after a failure.
/// </summary>
internal sealed class UrgentQueries(Session session)
{
    /// <summary>
    /// The number of failures so far. It selects the endpoint and the endpoint's IP address, so each failure moves on to the next.
    /// </summary>
    private uint _failures;

    public void Start(UrgentQuery query)
    {
        var isKeepAlive = query.Query.Kind == CommandKind.LeaseKeepAlive;
        var failures = Volatile.Read(ref _failures);
        var endpoints = session.Endpoints;
        var (dialNumber, endpointIndex) = Math.DivRem(failures, (uint)endpoints.Count);
        var endpoint = endpoints[(int)endpointIndex];

        // The home cluster is the one that the client is pinned to. A response from any other cluster counts as a failure.
        var cluster = session.Home.Current?.Fingerprint;
        Transmit(OnFirstResponse);

        void Transmit(Action<byte[]?> done) => Call(
            isKeepAlive ? EtcdMethods.LeaseKeepAlive.FullName : EtcdMethods.For(query.Query.Kind).FullName,
            query.Query.Message.ToArray(), endpoint.Login?.Token, done);

        void Call(string method, byte[] message, string? token, Action<byte[]?> done) =>
            endpoint.Link.Channel.CallWithoutPool(new(method, message, token, dialNumber, query.Timeout, done) { Cluster = cluster });

        // An empty response is a rejection whose reason is not decoded. The token may have expired, so log in and try once more.
        void OnFirstResponse(byte[]? response)
        {
            if (response is not [] || endpoint.Login is not { } login) Finish(response);
            else Call(EtcdMethods.Authenticate.FullName, login.ReadCredentials().ToByteArray(), token: null, OnLogin);
        }

        void OnLogin(byte[]? response)
        {
            if (Parse(AuthenticateResponse.Parser, response) is not { } issued || !IsFromHomeCluster(issued.Header))
            {
                Finish(response: null);
                return;
            }

            endpoint.Login!.CacheToken(issued.Token);
            Transmit(Finish);
        }

        // Keep-alive and time-to-live responses begin with the same fields, so one parser reads both.
        void Finish(byte[]? response)
        {
            if (Parse(LeaseTimeToLiveResponse.Parser, response) is not { } lease || !IsFromHomeCluster(lease.Header))
            {
                Interlocked.CompareExchange(ref _failures, failures + 1, failures);
                query.Done(null);
                return;
            }

            var exists = isKeepAlive ? lease.TTL > 0 : lease.TTL >= 0;
            query.Done(exists ? new(0, null, 0, response) : new((int)StatusCode.NotFound, EtcdErrors.NoSuchLease, 0, default));
        }

        bool IsFromHomeCluster(ResponseHeader? header) => cluster is not { } home || home.Id == header?.ClusterId;
    }

    private static T? Parse<T>(MessageParser<T> parser, byte[]? response)
        where T : class, IMessage<T>
    {
        try
        {
            return response is [_, ..] ? parser.ParseFrom(response) : null;
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }
}
