using ActorQuorum.TestKit;

namespace ActorQuorum.Cli.Simulations;

internal sealed record FailedSeed(ulong Seed, string Reason)
{
    public static FailedSeed FromException(ulong seed, Exception cause) =>
        new(seed, cause is GuaranteeViolationException ? cause.Message : cause.ToString());
}
