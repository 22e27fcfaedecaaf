using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using ActorQuorum.Etcd;
using ActorQuorum.Fuzz.Tests.Running;
using ActorQuorum.Platform;
using ActorQuorum.Server.Gateway;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Listening;
using ActorQuorum.StateMachine.Auth;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace ActorQuorum.Fuzz.Tests.Targets;

internal static class ClientTargets
{
    private const int MaxDocumentBytes = 1 << 20;
    private static readonly MessageDescriptor[] s_requests =
    [
        RangeRequest.Descriptor, PutRequest.Descriptor, DeleteRangeRequest.Descriptor, TxnRequest.Descriptor, CompactionRequest.Descriptor,
        WatchRequest.Descriptor, LeaseGrantRequest.Descriptor, MemberAddRequest.Descriptor, AlarmRequest.Descriptor,
        AuthUserAddRequest.Descriptor,
    ];

    private static readonly JsonFormatter s_formatter = new(JsonFormatter.Settings.Default.WithPreserveProtoFieldNames(true));
    private static readonly AuthTokens s_tokens = new(TimeProvider.System);
    private static readonly AuthState s_users = StoreTargets.NewStore(withUsers: true).View.Auth;

    /// <summary>The first input byte selects the API method.</summary>
    public static FuzzTarget Documents { get; } = new("JSON gateway", [.. DocumentSamples()], static bytes =>
    {
        if (bytes.Length == 0) return;
        using var requests = new GatewayRequestReader(
            Receive(bytes.AsSpan(1)), s_requests[bytes[0] % s_requests.Length], MaxDocumentBytes, MemoryBudget.Unlimited);
        while (requests.MoveNext(default).GetAwaiter().GetResult()) requests.Current.ToByteArray();
    })
    {
        ExpectedExceptions = [typeof(RpcException)],
        Tokens = ToTokens(
            "{", "}", "[", "]", "\"", ":", ",", "null", "true", "1e999", "-0", "\\u0000", "\\ud800", "\"key\":", "\"NaN\"", "\"@type\":"),
    };

    /// <summary>The first bytes of a connection decide which protocol it speaks.</summary>
    public static FuzzTarget Connections { get; } = new(
        "first bytes",
        [[22, 3, 1, 2, 0], "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray(), "GET / HTTP/1.1\r\n"u8.ToArray(), "PRI *"u8.ToArray()],
        static bytes =>
    {
        var protocol = ProtocolDetector.DetectAsync(Receive(bytes), default).AsTask().GetAwaiter().GetResult();
        ClientProtocol? expected = bytes.Length == 0 ? null
            : bytes[0] == 22 ? ClientProtocol.Tls
            : bytes.AsSpan().StartsWith("PRI * HTTP/2.0\r\n"u8) ? ClientProtocol.Http2
            : ClientProtocol.Http1;
        if (protocol != expected) throw new InvalidOperationException($"{protocol} is wrong");
    });

    /// <summary>Parses the input both as an auth token header and as a timeout header.</summary>
    public static FuzzTarget Headers { get; } = new(
        "call headers",
        [Encoding.ASCII.GetBytes(s_tokens.Issue(s_users, s_users.Users["root"])), "10S"u8.ToArray(), "99999999H"u8.ToArray()],
        static bytes =>
    {
        var text = Encoding.Latin1.GetString(bytes);
        s_tokens.Find(s_users, text);
        GrpcTimeout.TryParse(text, out _);
    });

    public static byte[][] ToTokens(params string[] words) => [.. words.Select(Encoding.UTF8.GetBytes)];

    private static IEnumerable<byte[]> DocumentSamples()
    {
        for (var type = 0; type < s_requests.Length; type++)
            foreach (var message in SampleMessages.Of(s_requests[type]))
                yield return [(byte)type, .. Encoding.UTF8.GetBytes(s_formatter.Format(message))];
    }

    /// <summary>Returns a reader that provides the bytes in small segments, as the network would.</summary>
    private static PipeReader Receive(ReadOnlySpan<byte> bytes)
    {
        var pipe = new Pipe(new(minimumSegmentSize: 16, useSynchronizationContext: false));
        pipe.Writer.Write(bytes);
        pipe.Writer.Complete();
        return pipe.Reader;
    }
}
