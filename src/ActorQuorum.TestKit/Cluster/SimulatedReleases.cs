using System.Collections.Frozen;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.DataDirectories;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// The two releases of a simulated upgrade. The simulator treats deletes as a feature of the newer one, so that clients keep sending a
/// command that the older one cannot apply.
/// </summary>
internal static class SimulatedReleases
{
    private const CommandKind NewCommand = CommandKind.DeleteRange;

    public static CommandSet Newer { get; } = CommandSet.Current with
    {
        Levels = CommandSet.Current.Levels.ToFrozenDictionary(
            pair => pair.Key, pair => pair.Key == NewCommand ? FeatureLevel.Current : pair.Value),
    };

    public static CommandSet Older { get; } =
        new(FeatureLevel.Current - 1, Newer.Levels.Where(pair => pair.Value < FeatureLevel.Current).ToFrozenDictionary());

    /// <summary>Refuses a log with a level above that of <paramref name="release"/>, as the recovery of that release would.</summary>
    /// <exception cref="NewerFormatException">The log has such a level. The storage is closed.</exception>
    public static void CloseIfNewer(NodeStorage storage, CommandSet release)
    {
        var levels = storage.Durable.Entries.Where(entry => entry.Kind == EntryKind.FeatureLevel);
        if (levels.All(entry => FeatureLevel.Decode(entry.Payload.Span) <= release.SupportedLevel)) return;
        storage.Log.Dispose();
        storage.Dispose();
        throw new NewerFormatException("the log", 0, "an entry raises the feature level");
    }
}
