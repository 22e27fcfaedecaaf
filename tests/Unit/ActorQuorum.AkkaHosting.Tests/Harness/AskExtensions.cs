using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Tests.Harness;

internal static class AskExtensions
{
    private static readonly TimeSpan s_attemptTimeout = TimeSpan.FromSeconds(1);
    private const int MaxAttempts = 60;

    /// <summary>Resends the message until the actor replies, because messages can be lost when a node goes down.</summary>
    public static async Task<string> AskWithRetryAsync(this IActorRef actor, string message)
    {
        for (var i = 1; ; i++)
        {
            try
            {
                return await actor.Ask<string>(message, s_attemptTimeout);
            }
            catch (AskTimeoutException) when (i < MaxAttempts)
            {
                // The message was lost, or there is no actor yet.
            }
        }
    }
}
