using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Tests.Harness;

internal static class Asking
{
    private static readonly TimeSpan s_once = TimeSpan.FromSeconds(1);
    private const int Most = 60;

    /// <summary>Resends the message until the actor replies, because messages can be lost when a node goes down.</summary>
    public static async Task<string> AskAgainAsync(this IActorRef actor, string message)
    {
        for (var i = 1; ; i++)
        {
            try
            {
                return await actor.Ask<string>(message, s_once);
            }
            catch (AskTimeoutException) when (i < Most)
            {
                // The message was lost, or there is no actor yet.
            }
        }
    }
}
