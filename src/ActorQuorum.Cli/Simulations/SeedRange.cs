using System.Globalization;
using ActorQuorum.Cli.Invocation;

namespace ActorQuorum.Cli.Simulations;

/// <summary>The inclusive range of random seeds that <c>aq simulate</c> runs.</summary>
internal readonly record struct SeedRange(ulong First, ulong Last)
{
    public long Count => (long)(Last - First) + 1;

    /// <summary>Parses <c>A..B</c>.</summary>
    /// <exception cref="CommandFailedException">The text is not a valid range.</exception>
    public static SeedRange Parse(string text)
    {
        if (text.Split("..") is not [var start, var end] || !TryParse(start, out var first) || !TryParse(end, out var last))
            throw CommandFailedException.Usage($"'{text}' is not a range of seeds: write --seeds 1..1000.");
        if (last < first)
            throw CommandFailedException.Usage($"the range {text} is in the wrong order: write --seeds {last}..{first}.");
        return new(first, last);
    }

    private static bool TryParse(string text, out ulong value) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out value);
}
