using System.Collections.Frozen;
using ActorQuorum.Features;
using ActorQuorum.KeyValues;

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
}
