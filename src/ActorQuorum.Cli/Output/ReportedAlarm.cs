using System.Globalization;

namespace ActorQuorum.Cli.Output;

/// <summary>
/// An active alarm, parsed from a status response. etcd's status has no field for alarms, but lists them among its errors, as in
/// <c>memberID:42 alarm:NOSPACE</c>.
/// </summary>
/// <param name="Name">The kind of alarm.</param>
/// <param name="MemberId">The member with the problem, or zero.</param>
internal sealed record ReportedAlarm(string Name, ulong MemberId)
{
    private const string NamePrefix = "alarm:";
    private const string MemberPrefix = "memberID:";

    /// <summary>Parses an entry of the status errors. Returns null if it is not an alarm.</summary>
    public static ReportedAlarm? Parse(string error)
    {
        var start = error.IndexOf(NamePrefix, StringComparison.Ordinal);
        if (start < 0 || error.StartsWith("actorquorum:", StringComparison.Ordinal)) return null;
        var member = error[..start].Replace(MemberPrefix, "");
        var memberId = ulong.TryParse(member, CultureInfo.InvariantCulture, out var number) ? number : 0;
        return new(error[(start + NamePrefix.Length)..].Trim(), memberId);
    }

    public string Describe(Func<ulong, string> getName) =>
        MemberId == 0 ? $"the alarm {Name} is active" : $"the alarm {Name} is active for {getName(MemberId)}";
}
