using System.Security.Cryptography;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using Google.Protobuf;

namespace ActorQuorum.StateMachine;

/// <summary>
/// The part of the state machine that applies the commands which change no key: changes to users and roles, alarms, and revision skips.
/// </summary>
internal sealed class ClusterCommands(StoreState state, Compactions compactions, LeaseCommands leases)
{
    public CommandResult ChangeAuth(ReadOnlyMemory<byte> request)
    {
        if (AuthChange.Parser.ParseOrNull(request.Span) is not { } change) return state.Reject(Rejection.MalformedMessage);

        // The key for tokens has a fixed size in snapshots, so hash the secret, which can have any size.
        if (state.Level >= FeatureLevel.PrivateTokenKey && change.Kind is AuthChange.Types.Kind.Enable or AuthChange.Types.Kind.SetTokenKey)
            change.Secret = ByteString.CopyFrom(SHA256.HashData(change.Secret.Span));
        var next = state.Auth.Apply(change, out var rejection);
        if (rejection is not null) return state.Reject(rejection);
        state.SetAuth(next);
        return state.Succeed();
    }

    public CommandResult ChangeAlarms(ReadOnlyMemory<byte> request, bool isFromCluster)
    {
        state.SetAlarms(state.Alarms.Apply(request, isFromCluster, out var response, out var rejection));
        return rejection is null ? state.Succeed(response) : state.Reject(rejection);
    }

    /// <summary>
    /// Advances the revision by a large step, so that fencing tokens keep rising when a cluster continues from a backup or from copies of
    /// its data directories.
    /// </summary>
    public CommandResult SkipRevisions(ReadOnlyMemory<byte> request)
    {
        if (SkipRevisionsCommand.Read(request.Span, out var skip) is { } rejection) return state.Reject(rejection);

        // The store remembers only a limited number of skipped revision ranges (gaps). Before the oldest gap is forgotten, compact past it,
        // so that reads of its revisions still fail.
        var gaps = state.Gaps.All;
        if (gaps.Length == RevisionGaps.MaxCount && gaps[0].After > state.Compacted.Value) compactions.CompactTo(gaps[0].After);
        state.SetRevision(skip.ApplyTo(state.Revision));
        state.Index.History.SkipTo(state.Revision);

        // Give every lease its full TTL again, because the old cluster may have renewed the lease after its remaining time was saved.
        leases.ClearRemainingTimes();
        return state.Succeed();
    }
}
