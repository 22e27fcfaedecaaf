using System.Text;

namespace ActorQuorum.Commands;

/// <summary>
/// Validates the name of a processor (an application's command handler that runs on the leader), and defines the error codes of processor
/// calls.
/// </summary>
internal static class ProcessorNames
{
    public const int MaxLength = 64;

    /// <summary>The handler threw an exception or exceeded a limit (gRPC's ABORTED).</summary>
    public const int FailedCode = 10;

    /// <summary>The processor does not exist (gRPC's UNIMPLEMENTED).</summary>
    public const int UnknownCode = 12;

    /// <summary>Only characters that need no escaping in a log line are allowed.</summary>
    public static bool IsValid(ReadOnlySpan<byte> name)
    {
        if (name.Length is 0 or > MaxLength) return false;
        foreach (var letter in name)
            if (!char.IsAsciiLetterOrDigit((char)letter) && letter is not ((byte)'.' or (byte)'-' or (byte)'_'))
                return false;
        return true;
    }

    /// <summary>Returns an error message, or null if the name is valid.</summary>
    public static string? Validate(string name) => IsValid(Encoding.UTF8.GetBytes(name))
        ? null
        : $"A processor's name must have 1 to {MaxLength} letters (a-z, A-Z), digits, '.', '_' and '-', but is \"{name}\".";
}
