using System.Globalization;
using System.Text;
using System.Text.Unicode;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Platform;

namespace ActorQuorum.Remoting.Messages;

/// <summary>
/// Validates the names and addresses that nodes exchange in the broadcast election (<c>aq vote</c>), where any node may announce itself, so
/// that they are safe to dial and to log.
/// </summary>
internal static class PeerContact
{
    private const int ZeroWidthNonJoiner = 0x200C;
    private const int ZeroWidthJoiner = 0x200D;

    public static PeerAddress GetAddress(VotingMember member) => new(member.Name, new HostAndPort(member.Host, member.Port).ToString());

    /// <summary>Returns an error message, or null if the name is valid.</summary>
    public static string? ValidateName(string name) =>
        name.Length is 0 or > VotingOptions.MaxNameLength
            ? $"a name must have 1 to {VotingOptions.MaxNameLength} characters, but this one has {name.Length}"
        : !Utf16.IsValid(name) ? "a name must be valid Unicode, but this one contains an unpaired surrogate"
        : name.EnumerateRunes().Any(IsUnsafeInLog) ? "a name must not contain control characters, line breaks or invisible characters"
        : null;

    /// <summary>
    /// Whether a character could be used to forge log lines because it ends the line, changes the text direction or is invisible.
    /// The two zero-width joiners are allowed, because some writing systems need them.
    /// </summary>
    public static bool IsUnsafeInLog(Rune character) => Rune.GetUnicodeCategory(character) switch
    {
        UnicodeCategory.Control or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator => true,
        UnicodeCategory.Format => character.Value is not (ZeroWidthNonJoiner or ZeroWidthJoiner),
        _ => false,
    };

    /// <summary>Returns an error message, or null if the contact details are valid.</summary>
    public static string? Validate(VotingMember member) => ValidateName(member.Name) ?? member switch
    {
        { Id.IsNone: true } => "its ID is missing",
        { Port: < 1 or > ushort.MaxValue } => $"the port {member.Port} is invalid",
        { BirthMs: <= 0 } => "its start time is missing",
        _ when member.Host.Length > 0 && !HostAndPort.IsHost(member.Host) => "its address is invalid",
        _ => null,
    };
}
