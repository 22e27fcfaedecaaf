using Microsoft.Extensions.Logging;

namespace ActorQuorum.Duties.Upgrades;

/// <summary>Logs members that lack any of this node's processors, so that an outdated build is noticed early.</summary>
internal sealed class ProcessorLog(ILogger logger, string self, Func<MemberId, string> nameOf)
{
    private const int NamesShown = 20;

    public string Self => self;

    public string NameOf(MemberId member) => nameOf(member);

    public void ProcessorsReported(MemberId member, IEnumerable<string> lacking)
    {
        string[] names = [.. lacking];
        if (names.Length == 0) return;
        var more = names.Length > NamesShown ? $" and {names.Length - NamesShown} more" : "";
        logger.LogWarning(
            "{Member} is running a build without the processors {Processors}. "
            + "The leader {Node} will refuse commands for them while that member is connected",
            nameOf(member), string.Join(", ", names.Take(NamesShown)) + more, self);
    }
}
