using FsCheck;

namespace ActorQuorum.Tests;

/// <summary>Property tests use the same cases in every run, because some also assert what their cases have covered.</summary>
internal static class FixedCases
{
    public static Config Config { get; } = Config.QuickThrowOnFailure.WithReplay(2026, 11);
}
