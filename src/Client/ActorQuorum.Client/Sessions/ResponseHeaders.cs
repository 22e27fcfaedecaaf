using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Client.Sessions;

/// <summary>
/// Reads the cluster ID from the header of a response, so that the client can detect a response from a foreign cluster. Behind a load
/// balancer, nothing else reveals a foreign node that does not check the cluster ID in requests, such as etcd.
/// </summary>
internal static class ResponseHeaders
{
    // A protobuf tag is (field number << 3) | wire type. Both are field 1: the header is length-delimited (2), and the ID is a varint (0).
    private const byte HeaderTag = (1 << 3) | 2;
    private const byte ClusterIdTag = 1 << 3;

    /// <summary>
    /// Decodes the cluster ID by hand, because a protobuf parser would allocate. A response begins with its header, and the header begins
    /// with the ID as a varint.
    /// </summary>
    public static ulong? ReadClusterId(ByteString response)
    {
        // The second byte is the header's length, as a one-byte varint.
        if (response.Span is not [HeaderTag, > 0 and < 0x80, ClusterIdTag, .. var digits]) return null;
        var position = 0;
        return Varint.TryRead(digits, ref position, out var id) ? id : null;
    }

    public static ulong? FindClusterId<T>(T response, CallRules rules) => response switch
    {
        ByteString encoded when rules.HasEncodedHeader => ReadClusterId(encoded),
        LeaseKeepAliveResponse renewal => renewal.Header?.ClusterId,
        _ => null,
    };

    /// <summary>
    /// Returns the failure for a response from a foreign cluster. A write counts as having an unknown outcome, because a hedged copy of it
    /// may have reached the client's own cluster.
    /// </summary>
    public static CallFailedException FromForeignCluster(Endpoint endpoint, CallRules rules)
    {
        var rejection = endpoint.TranslateException(Endpoint.OtherCluster());
        return rules.RetryMode == RetryMode.Idempotent
            ? rejection
            : endpoint.CreateException(CallFailure.ResponseLost, rejection.Message, rejection);
    }
}
