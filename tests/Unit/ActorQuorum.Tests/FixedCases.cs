using FsCheck;

namespace ActorQuorum.Tests;

/// <summary>Property tests use the same cases in every run, because some also assert what their cases have covered.</summary>
internal static class FixedCases
{
    public const ulong Seed = 2026;

    public static Config Config { get; } = From(Seed);

    public static Config From(ulong seed) => Config.QuickThrowOnFailure.WithReplay(seed, 11);
}
