using ActorQuorum;
using ActorQuorum.AkkaHosting;
using Akka.Actor;
using Akka.Cluster;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace Bank;

/// <summary>The HTTP API. Every process serves all accounts.</summary>
internal static class BankApi
{
    private const int MaxNameLength = 64;
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(3);

    public static void MapBank(this WebApplication app)
    {
        app.MapGet("/accounts/{name}", (string name, IRequiredActor<Account> accounts) => IsName(name)
            ? AskAsync<AccountBalance>(accounts, new GetBalance(name), Results.Ok)
            : Reject());

        app.MapPut("/accounts/{from}/transfers/{id}", (string from, string id, string to, long amount, IRequiredActor<Account> accounts) =>
        {
            if (!IsName(from) || !IsName(id) || !IsName(to) || amount <= 0) return Reject();
            var transfer = new Transfer(id, from, to, amount);
            return AskAsync<Decided>(accounts, new Pay(from, transfer), decided =>
                decided.Transfer != transfer ? Reply(StatusCodes.Status409Conflict, "this id belongs to another transfer")
                : decided.IsAccepted ? Reply(StatusCodes.Status200OK, "accepted")
                : Reply(StatusCodes.Status422UnprocessableEntity, "refused, because the balance is too low"));
        });

        // Gives the journal a further cluster (docs/journal/multiple-clusters.md).
        app.MapPut("/journal/{name}", async (string name, string endpoints, ActorSystem system, CancellationToken aborted) =>
        {
            try
            {
                var clusters = await new JournalAdmin(system).AddClusterAsync(name, endpoints, cancellationToken: aborted);
                return Reply(StatusCodes.Status200OK, string.Join(", ", clusters.Select(next => $"{next.Slices} slices on {next.Name}")));
            }
            catch (Exception e) when (e is QuorumException or ArgumentException)
            {
                return Reply(e is QuorumException ? StatusCodes.Status503ServiceUnavailable : StatusCodes.Status400BadRequest, e.Message);
            }
        });

        app.MapGet("/cluster", (ActorSystem system) =>
        {
            var cluster = Cluster.Get(system);
            var state = cluster.State;
            var members = state.Members.ToDictionary(member => GetId(member.UniqueAddress), member => member.Status.ToString());
            return new { Self = GetId(cluster.SelfUniqueAddress), Members = members, Unreachable = state.Unreachable.Count };
        });
    }

    private static async Task<IResult> AskAsync<TAnswer>(IRequiredActor<Account> accounts, object request, Func<TAnswer, IResult> respond)
    {
        try
        {
            return respond(await (await accounts.GetAsync()).Ask<TAnswer>(request, s_timeout));
        }
        catch (AskTimeoutException)
        {
            return Reply(StatusCodes.Status503ServiceUnavailable, "the account did not answer: repeat the request, with the same id");
        }
    }

    private static bool IsName(string text) =>
        text.Length is > 0 and <= MaxNameLength && text.All(letter => char.IsAsciiLetterOrDigit(letter) || letter == '-');

    private static Task<IResult> Reject() => Task.FromResult(Reply(
        StatusCodes.Status400BadRequest, $"names and ids have 1 to {MaxNameLength} letters, digits or hyphens, and amounts are positive"));

    private static IResult Reply(int status, string text) => Results.Text($"{text}\n", statusCode: status);

    private static string GetId(UniqueAddress member) => $"{member.Address.Host}:{member.Address.Port}#{member.Uid}";
}
