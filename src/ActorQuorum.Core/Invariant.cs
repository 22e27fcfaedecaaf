using System.Globalization;
using System.Runtime.CompilerServices;

namespace ActorQuorum.Core;

/// <summary>Thrown when an invariant is violated. The node must stop before the error spreads to other nodes.</summary>
public sealed class InvariantViolationException : Exception
{
    /// <summary>Creates the exception.</summary>
    public InvariantViolationException(string message)
        : base($"invariant broken: {message}. The node is stopping to contain the error. Keep its data directory and report this error.")
    {
    }
}

/// <summary>Assertions that also run in Release builds.</summary>
internal static class Invariant
{
    /// <summary>Throws if <paramref name="holds"/> is false. The message is built only in that case.</summary>
    public static void Check(bool holds, [InterpolatedStringHandlerArgument(nameof(holds))] ref Message message)
    {
        if (!holds) throw new InvariantViolationException(message.ToStringAndClear());
    }

    public static void Check(bool holds, string message)
    {
        if (!holds) throw new InvariantViolationException(message);
    }

    /// <summary>Formats the message only if the invariant is broken, so a successful check costs only a comparison.</summary>
    [InterpolatedStringHandler]
    internal ref struct Message
    {
        private DefaultInterpolatedStringHandler _inner;

        public Message(int literalLength, int formattedCount, bool holds, out bool isEnabled)
        {
            isEnabled = !holds;
            if (isEnabled) _inner = new(literalLength, formattedCount, CultureInfo.InvariantCulture);
        }

        public void AppendLiteral(string text) => _inner.AppendLiteral(text);

        public void AppendFormatted<T>(T value) => _inner.AppendFormatted(value);

        public string ToStringAndClear() => _inner.ToStringAndClear();
    }
}
