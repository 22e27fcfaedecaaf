using System.Text;
using System.Text.RegularExpressions;

namespace ActorQuorum.StateMachine.Auth;

/// <summary>Verifies the password hashes that were imported from etcd. They are stored as etcd's text, such as <c>$2a$10$…</c>.</summary>
internal static partial class BcryptHash
{
    /// <summary>The highest accepted cost. Each step doubles the time of a login, and etcd's default is 10.</summary>
    public const int MaxCost = 16;

    private const int HashBytes = 60;

    /// <summary>Returns the cost, or null if the bytes are not a bcrypt hash.</summary>
    public static int? ReadCost(ReadOnlySpan<byte> hash) =>
        hash.Length == HashBytes && Pattern().IsMatch(Encoding.Latin1.GetString(hash)) ? ((hash[4] - '0') * 10) + hash[5] - '0' : null;

    /// <summary>Verifies a password against a valid hash. As in etcd, only the first 72 bytes of the password count.</summary>
    public static bool Matches(string password, ReadOnlySpan<byte> hash) =>
        BCrypt.Net.BCrypt.Verify(password, Encoding.ASCII.GetString(hash));

    [GeneratedRegex(@"^\$2[abxy]\$(0[4-9]|[12][0-9]|3[01])\$[./A-Za-z0-9]{53}\z")]
    private static partial Regex Pattern();
}
