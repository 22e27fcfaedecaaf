using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Client.Sessions;

/// <summary>Finds out which cluster has answered. Behind a balancer, nothing else reveals a stranger that checks no mark.</summary>
internal static class AnswerHeaders
{
    private const byte HeaderTag = (1 << 3) | 2;
    private const byte ClusterIdTag = 1 << 3;

    /// <summary>A response begins with its header, and the header with the id, as a varint. A parser would allocate.</summary>
    public static ulong? ReadClusterId(ByteString answer)
    {
        if (answer.Span is not [HeaderTag, > 0 and < 0x80, ClusterIdTag, .. var digits]) return null;
        var id = 0ul;
        for (var i = 0; i < digits.Length; i++)
        {
            id |= (digits[i] & 0x7Ful) << (7 * i);
            if (digits[i] < 0x80) break;
        }

        return id;
    }

    public static ulong? FindClusterId<T>(T answer, CallRules rules) => answer switch
    {
        ByteString encoded when rules.HasEncodedHeader => ReadClusterId(encoded),
        LeaseKeepAliveResponse renewal => renewal.Header?.ClusterId,
        _ => null,
    };

    /// <summary>The call has had no effect in the client's cluster, unless a copy of it has arrived there.</summary>
    public static CallFailedException FromStranger(Endpoint endpoint, CallRules rules)
    {
        var refusal = endpoint.TranslateException(Endpoint.OtherCluster());
        return rules.Repetition == Repetition.Harmless
            ? refusal
            : new(CallFailure.AnswerLost, refusal.Message, refusal) { Address = endpoint.Address };
    }
}
