using System.Collections.Frozen;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;

namespace ActorQuorum.StateMachine;

/// <summary>
/// The commands that a release can apply, and the feature level (like etcd's cluster version) that each of them needs. The simulator uses
/// other sets to run different releases side by side.
/// </summary>
/// <param name="SupportedLevel">The highest level that the release supports.</param>
/// <param name="Levels">The level that introduced each kind of command.</param>
internal sealed record CommandSet(int SupportedLevel, FrozenDictionary<CommandKind, int> Levels)
{
    public static CommandSet Current { get; } = new(FeatureLevel.Current, new Dictionary<CommandKind, int>
    {
        [CommandKind.Put] = 1,
        [CommandKind.DeleteRange] = 1,
        [CommandKind.Txn] = 1,
        [CommandKind.Compact] = 1,
        [CommandKind.Process] = 1,
        [CommandKind.LeaseGrant] = 1,
        [CommandKind.LeaseRevoke] = 1,
        [CommandKind.LeasesExpired] = 1,
        [CommandKind.Auth] = 1,
        [CommandKind.Alarm] = 1,
        [CommandKind.ClusterAlarm] = 1,
        [CommandKind.SkipRevisions] = 2,
        [CommandKind.LeaseTimes] = FeatureLevel.LeaseTimes,
        [CommandKind.ForgetWrites] = FeatureLevel.WriteSessions,
        [CommandKind.GiveUpValues] = FeatureLevel.LostValues,
        [CommandKind.Append] = FeatureLevel.Appends,
        [CommandKind.DeleteEvents] = FeatureLevel.Appends,
        [CommandKind.CompactJournals] = FeatureLevel.Appends,
        [CommandKind.TrimEvents] = FeatureLevel.TrimmedRecords,
        [CommandKind.CompactPast] = FeatureLevel.CompactionPastDeletes,
        [CommandKind.PutBatch] = FeatureLevel.PutBatches,
        [CommandKind.MapJournal] = FeatureLevel.JournalClusters,
        [CommandKind.PurgeJournal] = FeatureLevel.JournalClusters,
        [CommandKind.NoteDelete] = FeatureLevel.JournalClusters,
        [CommandKind.ChangeJournal] = FeatureLevel.IdRecords,
        [CommandKind.Outcomes] = FeatureLevel.Outcomes,
    }.ToFrozenDictionary());

    /// <summary>The highest level of the release before this one, which is the lowest level at which this release serves.</summary>
    public int PreviousLevel { get; init; } = FeatureLevel.Previous;

    /// <summary>
    /// Returns the level that a command needs, or <see cref="FeatureLevel.Unknown"/>. A command with a header for deduplicating retries
    /// (its envelope) needs at least the level of write sessions.
    /// </summary>
    public int GetLevel(ReadOnlyMemory<byte> command) => !Command.TryDecode(command, out var kind, out var request)
        ? FeatureLevel.Unknown
        : Math.Max(GetLevel(kind, request), WriteEnvelope.Open(command, out _).IsEmpty ? 0 : FeatureLevel.WriteSessions);

    /// <inheritdoc cref="GetLevel(ReadOnlyMemory{byte})"/>
    public int GetLevel(CommandKind kind, ReadOnlyMemory<byte> request) =>
        Levels.TryGetValue(kind, out var level) ? GetLevelOfForm(kind, request) ?? level : FeatureLevel.Unknown;

    /// <summary>
    /// Returns an error for a command that must not be proposed, or null. <paramref name="processor"/> receives the name of the processor
    /// (user-defined command handler) that the command calls, if any.
    /// </summary>
    /// <remarks>
    /// Only a member may send a batch of puts, because each put in it names its own caller, whom an application could forge.
    /// </remarks>
    public CommandResult? Validate(ReadOnlyMemory<byte> command, out string? processor, bool isFromMember = false)
    {
        processor = null;
        if (!Command.TryDecode(command, out var kind, out var request) || GetLevel(kind, request) == FeatureLevel.Unknown)
            return Rejection.UnknownCommand.At(0);

        // An application must not propose these commands. Only the node itself adds them to the log.
        if (kind is CommandKind.LeaseTimes or CommandKind.ForgetWrites or CommandKind.CompactJournals or CommandKind.CompactPast
            or CommandKind.Outcomes || (kind is CommandKind.PutBatch or CommandKind.SkipRevisions && !isFromMember))
            return Rejection.UnknownCommand.At(0);
        if (kind != CommandKind.Process) return null;
        if (ProcessFields.Read(request, out var fields) is { } rejection) return rejection.At(0);
        processor = fields.Name;
        return null;
    }

    /// <summary>
    /// Returns the level that a request needs if it uses a feature that was added after its kind of command, such as a transaction with
    /// more than 128 operations. Returns null if the kind's own level applies.
    /// </summary>
    private static int? GetLevelOfForm(CommandKind kind, ReadOnlyMemory<byte> request) => kind switch
    {
        CommandKind.Txn when request.Span.StartsWith(TxnFields.WidePrefix) => FeatureLevel.WideTxns,
        CommandKind.Append => AppendApplier.GetLevel(request.Span),
        CommandKind.ChangeJournal when JournalChange.Read(request)?.GetLevel() == FeatureLevel.JournalLosses => FeatureLevel.JournalLosses,
        CommandKind.Auth => GetLevelOfAuthChange(request.Span),
        _ => null,
    };

    private static int? GetLevelOfAuthChange(ReadOnlySpan<byte> request)
    {
        // Every release rejects a malformed message in the same way, so it needs no newer level.
        if (AuthChange.Parser.ParseOrNull(request)?.Kind is not { } kind) return null;
        if (kind == AuthChange.Types.Kind.Unknown || !Enum.IsDefined(kind)) return FeatureLevel.Unknown;
        return kind is AuthChange.Types.Kind.SetTokenKey or AuthChange.Types.Kind.LogOut ? FeatureLevel.PrivateTokenKey : null;
    }
}
