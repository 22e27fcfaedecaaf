using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Transport;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Client;

/// <summary>Asks about leases while the thread pool is blocked, so that the session cannot. Its caller repeats a failed attempt.</summary>
internal sealed class UrgentQueries(Session session)
{
    private const string TimeToLive = "/etcdserverpb.Lease/LeaseTimeToLive";

    /// <summary>Each failure moves the next attempt to another endpoint, or to another address of it.</summary>
    private uint _failures;

    public void Ask(UrgentQuery query)
    {
        Command.TryDecode(query.Query, out var kind, out var request);
        var failures = Volatile.Read(ref _failures);
        var endpoints = session.Endpoints;
        var (dialNumber, place) = Math.DivRem(failures, (uint)endpoints.Count);
        var endpoint = endpoints[(int)place];
        var cluster = session.Home.Current?.Mark;
        Send(OnFirstAnswer);

        void Send(Action<byte[]?> done) => Call(
            kind == CommandKind.LeaseKeepAlive ? EtcdMethods.LeaseKeepAlive.FullName : TimeToLive,
            request.ToArray(), endpoint.Login?.Token, done);

        void Call(string method, byte[] message, string? token, Action<byte[]?> done) =>
            endpoint.Link.Channel.CallWithoutPool(new(method, message, token, dialNumber, query.Timeout, done) { Cluster = cluster });

        // The reason of a refusal is not decoded. It can be the token's age.
        void OnFirstAnswer(byte[]? answer)
        {
            if (answer is not [] || endpoint.Login is not { } login) Finish(answer);
            else Call(EtcdMethods.Authenticate.FullName, login.ReadCredentials().ToByteArray(), token: null, OnLogin);
        }

        void OnLogin(byte[]? answer)
        {
            if (Parse(AuthenticateResponse.Parser, answer) is not { } issued || !IsOwn(issued.Header))
            {
                Finish(answer: null);
                return;
            }

            endpoint.Login!.Adopt(issued.Token);
            Send(Finish);
        }

        // Both answers begin with the same fields.
        void Finish(byte[]? answer)
        {
            if (Parse(LeaseTimeToLiveResponse.Parser, answer) is not { } lease || !IsOwn(lease.Header))
            {
                Interlocked.CompareExchange(ref _failures, failures + 1, failures);
                query.Done(null);
                return;
            }

            var exists = kind == CommandKind.LeaseKeepAlive ? lease.TTL > 0 : lease.TTL >= 0;
            query.Done(exists ? new(0, null, 0, answer) : new((int)StatusCode.NotFound, EtcdErrors.NoSuchLease, 0, default));
        }

        bool IsOwn(ResponseHeader? header) => cluster is not { } own || own.Id == header?.ClusterId;
    }

    private static T? Parse<T>(MessageParser<T> parser, byte[]? answer)
        where T : class, IMessage<T>
    {
        try
        {
            return answer is [_, ..] ? parser.ParseFrom(answer) : null;
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }
}
