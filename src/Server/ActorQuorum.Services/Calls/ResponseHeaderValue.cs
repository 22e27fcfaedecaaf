using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Platform;

namespace ActorQuorum.Server.Calls;

/// <summary>
/// etcd's <c>ResponseHeader</c> (cluster ID, member ID, revision and Raft term) as a struct that can write itself in protobuf format, so
/// that already encoded responses need no allocation for it.
/// </summary>
internal readonly record struct ResponseHeaderValue(ulong ClusterId, ulong MemberId, long Revision, long Term)
{
    private const int HeaderField = 1;

    /// <summary>The encoded size of the header, including its field tag and length.</summary>
    public int FieldSize => (int)WireWriter.LengthFieldSize(MessageSize);

    private int MessageSize =>
        WireWriter.NumberFieldSize(ClusterId) + WireWriter.NumberFieldSize(MemberId)
        + WireWriter.NumberFieldSize((ulong)Revision) + WireWriter.NumberFieldSize((ulong)Term);

    public static ResponseHeaderValue Create(NodeStatus node, long revision) =>
        new(node.ClusterId, node.Self.Id.Value, revision, node.Term);

    /// <summary>Creates a header from the node's published view if it has one, which is cheaper than building its whole status.</summary>
    public static ResponseHeaderValue Create(IQuorumNode node, long revision) => node is IServedNode { View: { } view }
        ? new(view.ClusterId, view.Self.Value, revision, view.Core.Term)
        : Create(node.Status, revision);

    public ResponseHeader ToMessage() => new() { ClusterId = ClusterId, MemberId = MemberId, Revision = Revision, RaftTerm = (ulong)Term };

    /// <summary>
    /// Writes the header as the first field of a response. <paramref name="destination"/> must have <see cref="FieldSize"/> bytes.
    /// </summary>
    public void WriteField(Span<byte> destination)
    {
        var writer = new WireWriter(destination);
        writer.Length(HeaderField, MessageSize);
        writer.Number(1, ClusterId);
        writer.Number(2, MemberId);
        writer.Number(3, Revision);
        writer.Number(4, Term);
    }
}

/// <summary>Creates headers for the services that return generated protobuf messages.</summary>
internal static class ResponseHeaderExtensions
{
    public static ResponseHeader HeaderAt(this IQuorumNode node, long revision) => ResponseHeaderValue.Create(node, revision).ToMessage();

    /// <summary>Uses this node's latest revision, for responses that do not come from the store.</summary>
    public static ResponseHeader Header(this IQuorumNode node) => node.HeaderAt(node.Status.Revision);
}
