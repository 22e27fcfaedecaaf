using System.Collections.Frozen;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// The two software versions of a simulated rolling upgrade, each described by the commands that it supports. The simulator pretends that
/// deletes were introduced by the newer version, so that clients keep sending a command that the older version cannot apply.
/// </summary>
/// <remarks>
/// The older version is always one feature level below the current one, even when the real previous release has the current level, so that
/// each simulated upgrade raises the level.
/// </remarks>
internal static class SimulatedReleases
{
    private const CommandKind NewCommand = CommandKind.DeleteRange;
    private const int OlderLevel = FeatureLevel.Current - 1;

    public static CommandSet Newer { get; } = CommandSet.Current with
    {
        Levels = CommandSet.Current.Levels.ToFrozenDictionary(
            pair => pair.Key, pair => pair.Key == NewCommand ? FeatureLevel.Current : pair.Value),
        PreviousLevel = OlderLevel,
    };

    public static CommandSet Older { get; } = Newer with
    {
        SupportedLevel = OlderLevel, Levels = Newer.Levels.Where(pair => pair.Value <= OlderLevel).ToFrozenDictionary(),
    };

    /// <summary>Rejects a log that is too new for <paramref name="release"/>, as the recovery code of that version would.</summary>
    /// <exception cref="NewerFormatException">The log is too new. The storage has been closed.</exception>
    public static void CloseIfNewer(LiveStorage storage, CommandSet release)
    {
        var levels = storage.Durable.Entries.Where(entry => entry.Kind == EntryKind.FeatureLevel);
        if (levels.All(entry => FeatureLevel.Decode(entry.Payload.Span) <= release.SupportedLevel)) return;
        storage.Log.Dispose();
        storage.Dispose();
        throw new NewerFormatException("the log", 0, "an entry raises the feature level");
    }
}
