using System.Buffers;
using System.Globalization;
using System.Text;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Remoting;

/// <summary>
/// Validates the information that nodes of the constant election send about themselves and about others.
/// </summary>
internal static class PeerContact
{
    /// <summary>The maximum size of an address, as in DNS.</summary>
    public const int HostLimitBytes = 255;

    private const int ZeroWidthNonJoiner = 0x200C;
    private const int ZeroWidthJoiner = 0x200D;

    private static readonly SearchValues<char> HostCharacters =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:%");

    /// <summary>Returns the address at which a member listens.</summary>
    public static PeerAddress AddressOf(VotingMember member) => new(member.Name, new HostAndPort(member.Host, member.Port).ToString());

    /// <summary>Returns why a text is not a valid name, or null if it is.</summary>
    public static string? ValidateName(string name) =>
        name.Length is 0 or > VotingOptions.NameLength ? $"a name has 1 to {VotingOptions.NameLength} characters, but this one has {name.Length}"
        : !IsUnicode(name) ? "a name must be valid Unicode, but this one contains half a character"
        : name.EnumerateRunes().Any(IsUnsafeInLog) ? "a name must not contain control characters, line breaks or invisible characters"
        : null;

    /// <summary>
    /// Whether this character can forge log lines: it ends the line, changes its direction or is invisible. The two joiners are allowed,
    /// because some scripts need them.
    /// </summary>
    public static bool IsUnsafeInLog(Rune character) => Rune.GetUnicodeCategory(character) switch
    {
        UnicodeCategory.Control or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator => true,
        UnicodeCategory.Format => character.Value is not (ZeroWidthNonJoiner or ZeroWidthJoiner),
        _ => false,
    };

    /// <summary>Returns why a node's information about itself or another node is invalid, or null.</summary>
    public static string? Validate(VotingMember member) => ValidateName(member.Name) ?? member switch
    {
        { Id.IsNone: true } => "its id is missing",
        { Port: < 1 or > ushort.MaxValue } => $"the port {member.Port} is invalid",
        { BirthMs: <= 0 } => "its start time is missing",
        _ when member.Host.Length > 0 && !IsHost(member.Host) => "its address is invalid",
        _ => null,
    };

    /// <summary>Whether a text can be an address or a host name. Each allowed character has one byte.</summary>
    public static bool IsHost(string text) => text.Length is > 0 and <= HostLimitBytes && !text.AsSpan().ContainsAnyExcept(HostCharacters);

    /// <summary>Whether a name can be written as UTF-8 and read again. Half a surrogate pair cannot.</summary>
    private static bool IsUnicode(string name)
    {
        for (var rest = name.AsSpan(); !rest.IsEmpty;)
        {
            if (Rune.DecodeFromUtf16(rest, out _, out var used) != OperationStatus.Done)
            {
                return false;
            }

            rest = rest[used..];
        }

        return true;
    }
}
