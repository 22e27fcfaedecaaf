using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Tests.Remoting;

public sealed class PriorityEncodingTests
{
    [Fact]
    public void A_heartbeat_with_the_default_priority_has_the_fields_of_older_releases()
    {
        var header = MessageGenerators.Header;
        var heartbeat = new Heartbeat(0, header.From, header.To, Term: 3, header.Incarnation, CommitIndex: 0, Round: 4);
        var bytes = MessageEncoding.Encode(MessageEncoding.EncodeHeader(header), new Consensus(heartbeat));
        MessageEncoding.DecodeHeader(bytes, out var body);

        // Field 2 is the term, and field 4 is the round.
        Convert.ToHexString(body.Span).ShouldBe("10032004");
    }
}
