using System.Net;
using System.Net.Sockets;
using ActorQuorum.Chaos.Driver;

namespace ActorQuorum.Chaos.Banking;

/// <summary>Calls the sample's HTTP API. Each method returns null if the process gave no definite answer.</summary>
internal sealed class BankClient : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(5) };

    /// <returns>Whether the bank accepted the transfer.</returns>
    /// <exception cref="InvalidDataException">The bank rejected the request as invalid.</exception>
    public async Task<bool?> TransferAsync(int member, Transfer transfer)
    {
        var path = $"accounts/{transfer.From}/transfers/{transfer.Id}?to={transfer.To}&amount={transfer.Amount}";
        using var response = await SendAsync(HttpMethod.Put, member, path);
        return response?.StatusCode switch
        {
            HttpStatusCode.OK => true,
            HttpStatusCode.UnprocessableEntity => false,
            null or >= HttpStatusCode.InternalServerError => null,
            var status => throw new InvalidDataException($"the bank answered {transfer} with {status}"),
        };
    }

    public async Task<long?> GetBalanceAsync(int member, string account) =>
        (await GetAsync<AccountBalance>(member, $"accounts/{account}"))?.Balance;

    /// <returns>The slices of the journal's clusters, as text.</returns>
    public async Task<string?> AddClusterAsync(int member, string name)
    {
        using var response = await SendAsync(HttpMethod.Put, member, $"journal/{name}?endpoints={JournalNodes.GetEndpoints(name)}");
        return response is { IsSuccessStatusCode: true } ? (await response.Content.ReadAsStringAsync()).Trim() : null;
    }

    public Task<BankView?> GetViewAsync(int member) => GetAsync<BankView>(member, "cluster");

    public void Dispose() => _http.Dispose();

    private async Task<T?> GetAsync<T>(int member, string path)
        where T : class
    {
        using var response = await SendAsync(HttpMethod.Get, member, path);
        return response is { IsSuccessStatusCode: true } ? await response.Content.ReadFromJsonAsync<T>() : null;
    }

    private async Task<HttpResponseMessage?> SendAsync(HttpMethod method, int member, string path)
    {
        using var request = new HttpRequestMessage(method, $"http://{Network.GetServiceHost(member)}:{BankProcesses.HttpPort}/{path}");
        try
        {
            return await _http.SendAsync(request);
        }
        catch (Exception error) when (error is HttpRequestException or OperationCanceledException or SocketException)
        {
            return null;
        }
    }

    private sealed record AccountBalance(long Balance);
}
