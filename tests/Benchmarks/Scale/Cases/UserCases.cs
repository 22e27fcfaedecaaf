using ActorQuorum.Etcd;
using ActorQuorum.Etcd.Auth;
using ActorQuorum.Stores;
using Grpc.Core;
using AuthClient = ActorQuorum.Server.Etcd.Wire.Auth.AuthClient;

namespace ActorQuorum.Benchmarks.Scale.Cases;

/// <summary>Users, roles and logins, with authentication enabled. The size is the number of whatever the case names.</summary>
internal static class UserCases
{
    private const int Count = 150;
    private const string Root = "root";
    private const string Password = "benchmark";

    public static ScaleCase[] All { get; } =
    [
        AsRoot("auth-add-users", Count, (trial, auth) => trial.MeasureAsync(trial.Size, () => AddUsersAsync(trial, auth))),
        AsRoot("auth-add-roles", Count, (trial, auth) => trial.MeasureAsync(trial.Size, () => AddRolesAsync(trial, auth))),
        AsRoot("auth-grant-permissions", Count, (trial, auth) => trial.MeasureAsync(trial.Size, () => AddPermissionsAsync(trial, auth))),
        AsRoot("auth-grant-roles", Count, async (trial, auth) => await trial.MeasureEachAsync(
            await AddRolesAsync(trial, auth), async role => await auth.UserGrantRoleAsync(new() { User = trial.Name, Role = role }))),
        AsRoot("auth-delete-role", Count, async (trial, auth) =>
        {
            var roles = await AddRolesAsync(trial, auth);
            await AddUsersAsync(trial, auth);
            await trial.MeasureEachAsync([.. roles.Take(100)], async role => await auth.RoleDeleteAsync(new() { Role = role }));
        }),
        AsRoot("auth-list-users", Count, async (trial, auth) =>
        {
            await AddUsersAsync(trial, auth);
            await trial.RepeatAsync(async () => await auth.UserListAsync(new()));
        }),
        AsRoot("beside-users", Count, async (trial, auth) =>
        {
            await AddUsersAsync(trial, auth);
            await MeasurePutsAndGetsAsync(trial, await AddPermissionsAsync(trial, auth, 1));
        }),
        AsRoot("beside-permissions", Count, async (trial, auth) =>
            await MeasurePutsAndGetsAsync(trial, await AddPermissionsAsync(trial, auth))),
        AsRoot("beside-roles", Count, async (trial, auth) =>
        {
            var keys = trial.CreateKeys(trial.Size);
            await trial.ForEachAsync((await AddRolesAsync(trial, auth)).Zip(keys), async role =>
            {
                await PermitAsync(auth, role.First, role.Second);
                await auth.UserGrantRoleAsync(new() { User = trial.Name, Role = role.First });
            });
            await MeasurePutsAndGetsAsync(trial, keys);
        }),

        // The size is the number of replicas that log in at once, with a password that the node has already verified.
        AsRoot("auth-logins", 3, (trial, _) => trial.MeasureEachAsync(new int[trial.Size], _ => LogInAsync(trial, Root, Password))),

        // The size is the number of replicas that retry an old password once a second. An item is a login of another user.
        AsRoot("auth-beside-stale-logins", 4, async (trial, _) =>
        {
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(trial.Ended);
            var replicas = Task.WhenAll(new int[trial.Size].Select(_ => RetryOldPasswordAsync(trial, stop.Token)));
            await trial.MeasureEachAsync(new int[2], _ => LogInAsync(trial, Root, Password), callers: 1);
            await stop.CancelAsync();
            await replicas;
        }),
        WithCommand("aq-user-list", AddUsersAsync, _ => ["user", "list"]),
        WithCommand("aq-role-list", AddRolesAsync, _ => ["role", "list"]),
        WithCommand("aq-role-show", (trial, auth) => AddPermissionsAsync(trial, auth), trial => ["role", "show", trial.Name]),
    ];

    /// <summary>Creates a case that runs with authentication, and with a user and a role that have the trial's name.</summary>
    private static ScaleCase AsRoot(string name, int size, Func<Trial, AuthClient, Task> run) => new(name, size, Via.Wire, async trial =>
    {
        var anonymous = new AuthClient(trial.Calls);
        foreach (var user in (string[])[Root, trial.Name])
        {
            await anonymous.UserAddAsync(new() { Name = user, Password = Password });
            await anonymous.RoleAddAsync(new() { Name = user });
            await anonymous.UserGrantRoleAsync(new() { User = user, Role = user });
        }

        await anonymous.AuthEnableAsync(new());
        var root = new AuthClient(await ConnectAsync(trial, Root));
        await root.UserGetAsync(new() { Name = Root });
        await run(trial, root);

        // The next trial on this target begins without authentication.
        await root.AuthDisableAsync(new());
        await anonymous.UserDeleteAsync(new() { Name = Root });
        await anonymous.RoleDeleteAsync(new() { Role = Root });
    });

    /// <summary>Creates a case that measures a command. Authentication stays disabled, because a login would dominate the cost.</summary>
    private static ScaleCase WithCommand(string name, Func<Trial, AuthClient, Task> prepare, Func<Trial, string[]> getArguments) =>
        new(name, Count, Via.Aq, async trial =>
        {
            var auth = new AuthClient(trial.Calls);
            await auth.RoleAddAsync(new() { Name = trial.Name });
            await prepare(trial, auth);
            await trial.RepeatAsync(() => trial.RunAqAsync(getArguments(trial)));
        });

    private static async Task<CallInvoker> ConnectAsync(Trial trial, string user) => trial.Via == Via.Json
        ? trial.Own(new JsonCalls(trial.Target.Address) { Token = (await LogInAsync(trial, user, Password)).Token })
        : trial.Connect(new(user, Password, TimeProvider.System)).Calls;

    private static async Task MeasurePutsAndGetsAsync(Trial trial, string[] keys) =>
        await NeighborCases.MeasurePutsAndGetsAsync(trial, new(await ConnectAsync(trial, trial.Name)), keys);

    private static Task<AuthenticateResponse> LogInAsync(Trial trial, string user, string password, CancellationToken stop = default) =>
        new AuthClient(trial.Calls).AuthenticateAsync(new() { Name = user, Password = password }, cancellationToken: stop).ResponseAsync;

    private static async Task RetryOldPasswordAsync(Trial trial, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await Task.WhenAll(LogInAsync(trial, trial.Name, "old", stop), Task.Delay(TimeSpan.FromSeconds(1), stop))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static Task AddUsersAsync(Trial trial, AuthClient auth) => trial.ForEachAsync(
        trial.CreateNames(trial.Size), async name => await auth.UserAddAsync(new() { Name = name, Options = new() { NoPassword = true } }));

    private static async Task<string[]> AddRolesAsync(Trial trial, AuthClient auth)
    {
        var names = trial.CreateNames(trial.Size);
        await trial.ForEachAsync(names, async name => await auth.RoleAddAsync(new() { Name = name }));
        return names;
    }

    /// <summary>Lets the trial's role read and write new prefixes, and returns them.</summary>
    private static async Task<string[]> AddPermissionsAsync(Trial trial, AuthClient auth, int? count = null)
    {
        var prefixes = trial.CreateKeys(count ?? trial.Size);
        await trial.ForEachAsync(prefixes, prefix => PermitAsync(auth, trial.Name, prefix));
        return prefixes;
    }

    private static async Task PermitAsync(AuthClient auth, string role, string prefix)
    {
        var keys = KeyCases.Select(StoreRange.StartingWith(prefix));
        var permission = new Permission { PermType = Permission.Types.Type.Readwrite, Key = keys.Key, RangeEnd = keys.RangeEnd };
        await auth.RoleGrantPermissionAsync(new() { Name = role, Perm = permission });
    }
}
