using System.CommandLine;
using ActorQuorum.Cli.Locks;

namespace ActorQuorum.Cli.Commands.Options;

/// <summary>The <c>--ttl</c> option of <c>lock</c> and <c>elect</c>.</summary>
internal sealed class SessionOptions
{
    private readonly DurationOption _timeToLive = new(
        "--ttl", "How long other clients must wait if this process dies", TimeSpan.FromSeconds(10), min: TimeSpan.FromSeconds(2));

    public void AddTo(Command command) => command.Add(_timeToLive);

    public Task<LeaseSession> StartAsync(ParseResult parsed, ClientOptions client, string subject)
    {
        // Cap each client's timeout at --timeout. The infinite timeout used to wait for the lock is negative, so it is not capped.
        var limit = client.Timeout(parsed);
        return LeaseSession.StartAsync(
            timeout => client.Connect(parsed, timeout < limit ? timeout : limit), _timeToLive.GetValue(parsed), subject);
    }
}
