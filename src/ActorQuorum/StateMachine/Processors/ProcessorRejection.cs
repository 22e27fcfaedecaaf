using ActorQuorum.Commands;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Processors;

/// <summary>
/// The errors of processor commands (calls of user-defined handlers), with their gRPC codes. They must be the same on every node, so they
/// contain no text from exceptions other than <see cref="ProcessorException"/>.
/// </summary>
internal static class ProcessorRejection
{
    private const int FailedCode = ProcessorNames.FailedCode;
    private const int MaxMessageLength = 1000;
    private const int MaxListedMembers = 7;

    public static Rejection BadName { get; } = new(
        GrpcCode.InvalidArgument,
        $"actorquorum: a processor's name must have 1 to {ProcessorNames.MaxLength} letters (a-z, A-Z), digits, '.', '_' and '-'");

    /// <summary>The leader does not have the processor, so it does not append the command.</summary>
    public static string Unknown(string name, string leader) =>
        $"the leader {leader} has no processor '{name}': add it on every member before you send commands to it";

    public static string MissingOnMembers(string name, IReadOnlyCollection<string> members) =>
        $"{FormatList(members)} {(members.Count == 1 ? "runs" : "run")} a build without processor '{name}': roll the build out there first";

    public static string NoResponse(string name, IReadOnlyCollection<string> members) =>
        $"{FormatList(members)} did not report whether {(members.Count == 1 ? "it has" : "they have")} processor '{name}': "
        + "retry the command, or upgrade all members to the leader's ActorQuorum release";

    public static Rejection RejectedByHandler(string name, string text) => new(
        FailedCode, $"actorquorum: the processor '{name}' refused: {(text.Length > MaxMessageLength ? text[..MaxMessageLength] : text)}");

    /// <summary>The handler threw an unexpected exception. The details can differ between nodes, so they are only logged.</summary>
    public static Rejection Failed(string name) => new(
        FailedCode, $"actorquorum: the processor '{name}' failed, and its changes were discarded; the log of each node has the error");

    public static Rejection TimedOut(string name, TimeSpan limit) => new(FailedCode, FormattableString.Invariant(
        $"actorquorum: the processor '{name}' did not return within {limit.TotalSeconds:0.#} s, and its changes were discarded"));

    public static Rejection KeepsHanging(string name, string leader) => new(
        FailedCode, $"actorquorum: too many calls of the processor '{name}' hang on {leader}; correct the handler, and restart {leader}");

    public static Rejection CommandHangs(string name, string leader) => new(
        FailedCode,
        $"actorquorum: the processor '{name}' was not called, because earlier calls with the same payload still hang on {leader}; "
        + "correct the payload or the handler, or retry in a minute");

    public static Rejection Crashed(string name, string leader) => new(
        FailedCode, $"actorquorum: the process of {leader} ended while the processor '{name}' ran this command, which has had no effect");

    private static string FormatList(IReadOnlyCollection<string> members)
    {
        var shown = members.Order(StringComparer.Ordinal).Take(MaxListedMembers).ToList();
        if (members.Count > shown.Count) shown.Add($"{members.Count - shown.Count} more");
        return shown.Count == 1 ? shown[0] : $"{string.Join(", ", shown.SkipLast(1))} and {shown[^1]}";
    }
}
