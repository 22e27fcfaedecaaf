using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Logs;

/// <summary>Logs the alarms that the leader raises and clears.</summary>
internal sealed class AlarmLog(ILogger logger, Func<MemberId, string> nameOf)
{
    public void Raised(MemberId member) => logger.LogWarning(
        "Alarm NOSPACE: the disk of {Member} is nearly full, or its store has reached storage.quota. "
        + "The cluster refuses puts until there is space",
        nameOf(member));

    public void Damaged(MemberId member) => logger.LogError(
        "Alarm CORRUPT: the keys of {Member} differ from those of the majority. "
        + "The member will replace them with a snapshot. Check its memory and disk",
        nameOf(member));

    public void Repairing(MemberId self) =>
        logger.LogError("{Node} is replacing its damaged state with the leader's state", nameOf(self));

    public void Disputed() => logger.LogCritical(
        "Alarm CORRUPT: the keys of the members differ, and no majority agrees. The cluster refuses reads and puts. "
        + "Find the member with the right data (aq get --endpoints), and reset the others");

    /// <summary>Called when the member has space again or has stopped responding.</summary>
    public void Cleared(MemberId member) => logger.LogInformation("Alarm NOSPACE cleared for {Member}", nameOf(member));
}
