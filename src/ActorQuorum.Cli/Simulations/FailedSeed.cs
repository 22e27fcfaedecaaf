using ActorQuorum.TestKit;

namespace ActorQuorum.Cli.Simulations;

/// <summary>A seed whose run failed.</summary>
internal sealed record FailedSeed(ulong Seed, string Reason)
{
    public static FailedSeed Of(ulong seed, Exception cause) => new(seed, cause is GuaranteeViolationException ? cause.Message : cause.ToString());
}
