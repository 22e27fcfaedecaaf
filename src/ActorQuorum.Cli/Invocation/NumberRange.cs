namespace ActorQuorum.Cli.Invocation;

/// <summary>Validates that a numeric command-line option is within its range, and fails with a usage error otherwise.</summary>
internal static class NumberRange
{
    public static int Check(string option, int value, int min, int max) => value >= min && value <= max
        ? value
        : throw CommandFailedException.Usage($"{option} {value} is out of range: {min} to {max}.");
}
