using ActorQuorum.Durability.Values;
using ActorQuorum.NodeState;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>Supplies values to members whose copies are damaged. Each member has at most one request in progress.</summary>
internal sealed class ValueDonor(NodeSetup node, SnapshotDisk disk)
{
    /// <summary>Heartbeats queue behind a reply, so it is no larger than the window of a snapshot transfer.</summary>
    private const int MaxReplyBytes = 256 << 10;

    private readonly HashSet<MemberId> _serving = [];

    public void OnRequest(MemberId from, ValueRequest request)
    {
        if (!_serving.Add(from)) return;
        List<ValuePiece> pieces = [];
        disk.Run(() => Read(request, pieces), () =>
        {
            _serving.Remove(from);
            node.Peers.Send(from, new ValueReply(request.Number, [.. pieces]));
        });
    }

    private static ValuePiece Read(KeyValueView view, WantedValue wanted)
    {
        if (!view.Index.TryFind(wanted.Key.Span, wanted.Revision, out var found) || found.Newest.ModRevision != wanted.Revision)
            return new(default, IsCompacted: view.Revision >= wanted.Revision);
        try
        {
            return new(found.Newest.Read(keeps: false)[Math.Min(wanted.Offset, found.Newest.ValueLength)..], IsCompacted: false);
        }
        catch (ValueUnavailableException failure)
        {
            return new(default, IsCompacted: failure.Problem == ValueProblem.Gone);
        }
    }

    private void Read(ValueRequest request, List<ValuePiece> pieces)
    {
        var (view, roomBytes) = (node.View.State.View, Math.Min(MaxReplyBytes, node.Options.Limits.FrameSizeBytes / 2));
        foreach (var wanted in request.Values.TakeWhile(_ => roomBytes > 0))
        {
            var piece = Read(view, wanted);
            pieces.Add(piece with { Bytes = piece.Bytes[..Math.Min(piece.Bytes.Length, roomBytes)] });
            roomBytes -= piece.Bytes.Length;
        }
    }
}
