using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Operations;
using Google.Protobuf;

namespace ActorQuorum.StateMachine;

/// <summary>Applies the commands that change no key: users and roles, alarms, and skipped revisions.</summary>
internal sealed class ClusterCommands(StoreState state, Compactions compactions, LeaseCommands leases)
{
    public CommandResult ChangeAuth(ReadOnlyMemory<byte> request)
    {
        AuthChange change;
        try
        {
            change = AuthChange.Parser.ParseFrom(request.Span);
        }
        catch (InvalidProtocolBufferException)
        {
            return state.Refuse(Refusal.MalformedMessage);
        }

        var next = state.Auth.Apply(change, out var refusal);
        if (refusal is not null) return state.Refuse(refusal);
        state.SetAuth(next);
        return state.Answer();
    }

    public CommandResult ChangeAlarms(ReadOnlyMemory<byte> request, bool isFromCluster)
    {
        state.SetAlarms(state.Alarms.Apply(request, isFromCluster, out var answer, out var refusal));
        return refusal is null ? state.Answer(answer) : state.Refuse(refusal);
    }

    /// <summary>A cluster skips revisions when it continues from a backup, or from copies of its data directories.</summary>
    public CommandResult SkipRevisions(ReadOnlyMemory<byte> request)
    {
        if (SkipCommand.Read(request.Span, out var skip) is { } refusal) return state.Refuse(refusal);

        // The oldest gap is about to be removed, so a compaction must keep its revisions unreadable.
        var gaps = state.Gaps.All;
        if (gaps.Length == RevisionGaps.MaxCount && gaps[0].After > state.Compacted.Value) compactions.CompactTo(gaps[0].After);
        state.SetRevision(skip.ApplyTo(state.Revision));
        state.Index.History.SkipTo(state.Revision);

        // The old cluster may have renewed any lease after this data was saved.
        leases.ForgetTimes();
        return state.Answer();
    }
}
