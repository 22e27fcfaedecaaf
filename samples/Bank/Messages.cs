namespace Bank;

/// <summary>Sharding delivers the message to this account, in whichever process it runs.</summary>
internal interface IAccountMessage
{
    string Account { get; }
}

/// <summary>The caller chooses the id. It is unique among the transfers of the paying account.</summary>
internal sealed record Transfer(string Id, string From, string To, long Amount);

// Requests from the HTTP API, and their answers.
internal sealed record GetBalance(string Account) : IAccountMessage;

internal sealed record AccountBalance(string Account, long Balance);

internal sealed record Pay(string Account, Transfer Transfer) : IAccountMessage;

/// <summary>The answer to <see cref="Pay"/>, and also the event that stores it. An accepted transfer debits the account.</summary>
internal sealed record Decided(Transfer Transfer, bool IsAccepted);

// Messages between two accounts.
internal sealed record Credit(string Account, Transfer Transfer) : IAccountMessage;

internal sealed record Confirm(string Account, string TransferId) : IAccountMessage;

// The other events.
internal sealed record Credited(Transfer Transfer);

internal sealed record Completed(string TransferId);
