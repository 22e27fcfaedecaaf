using System.Globalization;

namespace ActorQuorum.Cli.Invocation;

internal static class NumberRange
{
    public static int Check(string option, int value, int min, int max) => value >= min && value <= max
        ? value
        : throw new CommandFailedException(
            ExitCode.Usage, string.Create(CultureInfo.InvariantCulture, $"{option} {value} is out of range: {min} to {max}."));
}
